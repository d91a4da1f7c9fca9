/**
 * The HTTP server, its route table and its error responses. The request handlers are in the {@code
 * feature} packages.
 */
@NullMarked
package dev.belay.http;

import org.jspecify.annotations.NullMarked;
