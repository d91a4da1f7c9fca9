/** The commands that make this machine a node: {@code init} and {@code join}. */
@NullMarked
package dev.belay.setup;

import org.jspecify.annotations.NullMarked;
