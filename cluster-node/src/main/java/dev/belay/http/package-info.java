/** The HTTP server, its route table and its error responses. The handlers are in the features. */
@NullMarked
package dev.belay.http;

import org.jspecify.annotations.NullMarked;
