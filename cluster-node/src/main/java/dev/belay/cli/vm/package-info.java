/** The {@code belay vm} command and its subcommands. */
@NullMarked
package dev.belay.cli.vm;

import org.jspecify.annotations.NullMarked;
