//! Upgrades, restores, wrong clocks and changed settings, and the money that has to survive them.
