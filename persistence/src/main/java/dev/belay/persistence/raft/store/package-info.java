/**
 * The journal's replicated state: its tables, replies and snapshots, and the logic that updates the
 * tables.
 */
@NullMarked
package dev.belay.persistence.raft.store;

import org.jspecify.annotations.NullMarked;
