/** The base class of all event-sourced entities, and the entities for cluster-wide state. */
@NullMarked
package dev.belay.entity;

import org.jspecify.annotations.NullMarked;
