/** Rules for encrypting cluster traffic. Also contains the stored public keys of the nodes. */
@NullMarked
package dev.belay.decision.encryption;

import org.jspecify.annotations.NullMarked;
