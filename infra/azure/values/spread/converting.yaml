# For all clusters while a hub of three is being spread: its two members that leave afterwards. The first cluster needs hub.members=3.
hub:
  spread: { hub-1: 10.10.16.11, hub-2: 10.10.16.12 }
