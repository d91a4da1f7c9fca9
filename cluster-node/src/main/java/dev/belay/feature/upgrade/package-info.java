/** Upgrades the cluster version, and deletes unused Belay installations. */
@NullMarked
package dev.belay.feature.upgrade;

import org.jspecify.annotations.NullMarked;
