mail-subject = { $name }: uw VPN-profiel
mail-title = Uw VPN-profiel
mail-greeting = Beste { $person },
mail-intro = { $name } heeft een VPN-profiel klaargezet voor het account { $user }.
mail-how = Open de link op het apparaat dat de VPN gaat gebruiken. De pagina toont de volgende stappen.
mail-button = VPN instellen
mail-address = Werkt de knop niet? Kopieer dan dit adres naar uw browser:
mail-fact = { $label }: { $value }
