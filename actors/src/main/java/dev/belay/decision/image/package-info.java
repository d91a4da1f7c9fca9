/** Rules for cluster images. */
@NullMarked
package dev.belay.decision.image;

import org.jspecify.annotations.NullMarked;
