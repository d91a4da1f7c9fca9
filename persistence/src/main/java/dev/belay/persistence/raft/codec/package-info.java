/** The journal's commands and queries, and their binary format. */
@NullMarked
package dev.belay.persistence.raft.codec;

import org.jspecify.annotations.NullMarked;
