/** Rules for encrypting cluster traffic, and the stored node keys. */
@NullMarked
package dev.belay.decision.encryption;

import org.jspecify.annotations.NullMarked;
