/** The {@code belay drill} command, which tests failover. */
@NullMarked
package dev.belay.cli.drill;

import org.jspecify.annotations.NullMarked;
