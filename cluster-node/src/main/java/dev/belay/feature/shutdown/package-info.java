/**
 * Shuts down the whole cluster, for example on a signal from a UPS, and starts its VMs when power
 * returns.
 */
@NullMarked
package dev.belay.feature.shutdown;

import org.jspecify.annotations.NullMarked;
