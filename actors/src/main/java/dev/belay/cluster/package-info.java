/**
 * Membership, failure detection, placement of sharded entities, lease renewal, and interfaces to
 * the journal (the replicated event log).
 */
@NullMarked
package dev.belay.cluster;

import org.jspecify.annotations.NullMarked;
