import{a,b,c}from"./chunk-NBKJFINZ.js";import"./chunk-2UCZ7U2V.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
