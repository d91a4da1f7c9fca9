/** Pairs with other sites, keeps standbys of their VMs, and takes those over. */
@NullMarked
package dev.belay.feature.site;

import org.jspecify.annotations.NullMarked;
