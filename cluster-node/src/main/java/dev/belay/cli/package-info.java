/** The command-line interface. It accesses the cluster only through the HTTP API. */
@NullMarked
package dev.belay.cli;

import org.jspecify.annotations.NullMarked;
