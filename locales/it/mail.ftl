mail-subject = { $name }: il suo profilo VPN
mail-title = Il suo profilo VPN
mail-greeting = Buongiorno { $person },
mail-intro = { $name } ha preparato un profilo VPN per l’account { $user }.
mail-how = Apra il link sul dispositivo che userà la VPN. La pagina mostra i passaggi successivi.
mail-button = Configura la VPN
mail-address = Se il pulsante non funziona, copi questo indirizzo nel browser:
mail-fact = { $label }: { $value }
