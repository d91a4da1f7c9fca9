/** {@code belay drill}. */
@NullMarked
package dev.belay.cli.drill;

import org.jspecify.annotations.NullMarked;
