/**
 * A VM's lifecycle: the decision for each input, and the actions that are pending in each state.
 */
@NullMarked
package dev.belay.decision.vm.lifecycle;

import org.jspecify.annotations.NullMarked;
