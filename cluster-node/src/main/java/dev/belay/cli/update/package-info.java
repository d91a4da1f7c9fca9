/** {@code belay update}. */
@NullMarked
package dev.belay.cli.update;

import org.jspecify.annotations.NullMarked;
