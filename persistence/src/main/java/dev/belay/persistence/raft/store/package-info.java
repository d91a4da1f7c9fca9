/**
 * The journal's replicated state: its tables, the logic that updates them, replies and snapshots.
 */
@NullMarked
package dev.belay.persistence.raft.store;

import org.jspecify.annotations.NullMarked;
