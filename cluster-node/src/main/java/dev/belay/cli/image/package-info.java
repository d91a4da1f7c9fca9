/** {@code belay image}. */
@NullMarked
package dev.belay.cli.image;

import org.jspecify.annotations.NullMarked;
