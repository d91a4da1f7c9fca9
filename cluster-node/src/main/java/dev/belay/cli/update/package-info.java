/** The {@code belay update} command, which switches the local node to another release. */
@NullMarked
package dev.belay.cli.update;

import org.jspecify.annotations.NullMarked;
