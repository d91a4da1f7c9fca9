/** The optional policy that keeps enough memory free for every VM to fail over. */
@NullMarked
package dev.belay.decision.capacity;

import org.jspecify.annotations.NullMarked;
