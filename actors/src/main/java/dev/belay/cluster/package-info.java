/**
 * Membership, failure detection, coordinator placement, leases, and interfaces to the cluster log.
 */
@NullMarked
package dev.belay.cluster;

import org.jspecify.annotations.NullMarked;
