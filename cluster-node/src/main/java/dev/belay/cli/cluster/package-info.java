/** {@code belay cluster}, {@code arm} and {@code disarm}. */
@NullMarked
package dev.belay.cli.cluster;

import org.jspecify.annotations.NullMarked;
