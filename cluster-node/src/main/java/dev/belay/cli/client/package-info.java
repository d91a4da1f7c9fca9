/** The HTTP API client, and records for its responses. */
@NullMarked
package dev.belay.cli.client;

import org.jspecify.annotations.NullMarked;
