/** A VM's lifecycle: how its entity responds to each input, and which actions are pending. */
@NullMarked
package dev.belay.decision.vm.life;

import org.jspecify.annotations.NullMarked;
