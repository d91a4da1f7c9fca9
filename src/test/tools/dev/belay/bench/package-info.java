/** The benchmarks run by {@code belay bench}. */
@NullMarked
package dev.belay.bench;

import org.jspecify.annotations.NullMarked;
