/** The command-line interface. It is an ordinary API client with no other view of the cluster. */
@NullMarked
package dev.belay.cli;

import org.jspecify.annotations.NullMarked;
