/**
 * Monitors uplinks (the NICs that connect bridges to the client network), and reroutes VM traffic
 * through another server when an uplink fails.
 */
@NullMarked
package dev.belay.qemu.uplink;

import org.jspecify.annotations.NullMarked;
