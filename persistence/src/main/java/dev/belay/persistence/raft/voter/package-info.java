/** The Raft server on each voting node, built on Apache Ratis, and the client that calls it. */
@NullMarked
package dev.belay.persistence.raft.voter;

import org.jspecify.annotations.NullMarked;
