/** Keeps the cluster log short, and reports its size. */
@NullMarked
package dev.belay.feature.history;

import org.jspecify.annotations.NullMarked;
