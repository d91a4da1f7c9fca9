/** Encryption of cluster traffic. */
@NullMarked
package dev.belay.feature.encryption;

import org.jspecify.annotations.NullMarked;
