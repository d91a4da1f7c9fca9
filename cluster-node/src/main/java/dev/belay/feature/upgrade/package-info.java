/** Raises the cluster version, and deletes unused Belay versions. */
@NullMarked
package dev.belay.feature.upgrade;

import org.jspecify.annotations.NullMarked;
