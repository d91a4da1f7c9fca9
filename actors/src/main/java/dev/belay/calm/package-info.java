/**
 * Entities for cluster-wide state: disarming, membership, access, encryption, images and schedules.
 */
@NullMarked
package dev.belay.calm;

import org.jspecify.annotations.NullMarked;
