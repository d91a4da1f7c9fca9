/** The rules and stored state for encrypting cluster traffic. */
@NullMarked
package dev.belay.decision.encryption;

import org.jspecify.annotations.NullMarked;
