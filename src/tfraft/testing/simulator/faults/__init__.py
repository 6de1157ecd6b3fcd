"""What happens to a simulated cluster: faults, shortages, upgrades, backups, and the actions of operators."""
